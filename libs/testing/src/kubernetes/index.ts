export { type Certificate } from './certificate.js';
export { FakeKubernetes, type ApiRequest, type Fault } from './fake-kubernetes.js';
export { type ServerClock } from './server-clock.js';
export { ObjectStore, type ObjectMetadata, type StoredObject, type ObjectEvent } from './object-store.js';
export { Rights, type PolicyRule, type Right } from './rights.js';
