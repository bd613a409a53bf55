/**
 * Requests to a Kubernetes API server, each with the status and the reason or kind of the response. Requests of a
 * group depend on the ones before. A real server and the fake must both respond like this.
 */
import type { ApiObject } from './kubeconfig.js';
import { endpointSlice, pod } from './objects.js';

/** A function gets the stored object. */
type Body = object | ((current: ApiObject) => object);
export type Exchange = readonly [request: string, response: string, body?: Body];

const lease = (name: string, spec: object = {}, metadata: object = {}): object => ({
  metadata: { name, ...metadata },
  spec,
});
const slice = (more: object): object => ({ ...endpointSlice('b', [{ ip: '10.0.0.1' }], 4000), ...more });
const endpoint = (more: object): object => slice({ endpoints: [{ addresses: ['10.0.0.1'], ...more }] });
const withMetadata =
  (change: object) =>
  ({ metadata, ...rest }: ApiObject): object => ({ ...rest, metadata: { ...metadata, ...change } });

export const EXCHANGES: Readonly<Record<string, readonly Exchange[]>> = {
  'writes to a Lease': [
    ['GET leases/a', '404 NotFound'],
    ['DELETE leases/a', '404 NotFound'],
    ['POST leases', '201 Lease', lease('a', { holderIdentity: 'x', leaseDurationSeconds: 10 })],
    ['POST leases', '409 AlreadyExists', lease('a')],
    ['PUT leases/a', '200 Lease', (current) => ({ ...current, spec: { holderIdentity: 'y' } })],
    ['PUT leases/a', '409 Conflict', withMetadata({ resourceVersion: '1' })],
    ['PUT leases/a', '500 Status', withMetadata({ resourceVersion: 'x' })],
    ['PUT leases/a', '422 Invalid', lease('a')],
    ['PUT leases/a', '400 BadRequest', lease('b')],
    ['PUT leases/a', '409 Conflict', lease('a', {}, { uid: 'other' })],
    ['PUT leases/b', '201 Lease', lease('b')],
    ['PUT leases/c', '201 Lease', lease('c', {}, { resourceVersion: '5' })],
    ['PUT leases/d', '409 Conflict', lease('d', {}, { uid: 'other' })],
    ['POST leases', '500 Status', lease('d', {}, { resourceVersion: '5' })],
    ['POST leases', '422 Invalid', { spec: {} }],
    ['POST leases', '201 Lease', { metadata: { generateName: 'generated-' } }],
    ['PATCH leases/a', '200 Lease', [{ op: 'test', path: '/spec/holderIdentity', value: 'y' }]],
    ['PATCH leases/a', '422 Invalid', [{ op: 'test', path: '/spec/holderIdentity', value: 'x' }]],
    ['PATCH leases/a', '200 Lease', [{ op: 'add', path: '/spec/holderIdentity', value: 'z' }]],
    ['PATCH leases/a', '422 Invalid', [{ op: 'add', path: '/metadata/annotations/a~1b', value: 'c' }]],
    ['PATCH leases/missing', '404 NotFound', []],
    ['POST leases/a', '405 MethodNotAllowed', lease('a')],
    ['PUT leases', '405 MethodNotAllowed', lease('a')],
  ],
  'fields of a Lease': [
    ['POST leases', '422 Invalid', lease('a', { leaseDurationSeconds: 0 })],
    ['POST leases', '400 BadRequest', lease('a', { leaseDurationSeconds: 1.5 })],
    ['POST leases', '400 BadRequest', lease('a', { leaseDurationSeconds: '1' })],
    ['POST leases', '422 Invalid', lease('a', { leaseTransitions: -1 })],
    ['POST leases', '400 BadRequest', lease('a', { holderIdentity: 5 })],
    ['POST leases', '400 BadRequest', lease('a', { renewTime: '2026-01-01T00:00:00Z' })],
    ['POST leases', '400 BadRequest', lease('a', { renewTime: 5 })],
    ['POST leases', '400 BadRequest', lease('a', {}, { annotations: { size: 5 } })],
    ['POST leases', '422 Invalid', lease('a', {}, { annotations: { 'a b': 'c' } })],
    ['POST leases', '422 Invalid', lease('a', {}, { labels: { 'a b': 'c' } })],
    ['POST leases', '422 Invalid', lease('a', {}, { labels: { a: 'b c' } })],
    ['POST leases', '422 Invalid', lease('A')],
    ['POST leases', '422 Invalid', lease('a..b')],
    ['POST leases', '400 BadRequest', { ...lease('a'), kind: 'Pod', apiVersion: 'v1' }],
    ['POST leases', '400 BadRequest', lease('a', {}, { namespace: 'other' })],
    ['POST leases', '201 Lease', lease('a', { holderIdentity: '', leaseDurationSeconds: null })],
    ['POST leases', '201 Lease', lease('b', { renewTime: '2026-01-01T00:00:00.000000Z', unknown: 5 })],
  ],
  'deletion of a Lease': [
    ['POST leases', '201 Lease', lease('a', {}, { finalizers: ['example.org/wait'] })],
    ['DELETE leases/a', '409 Conflict', { preconditions: { uid: 'other' } }],
    ['DELETE leases/a', '409 Conflict', { preconditions: { resourceVersion: '1' } }],
    ['DELETE leases/a', '200 Lease'],
    ['GET leases/a', '200 Lease'],
    ['PUT leases/a', '200 Lease', withMetadata({ finalizers: [] })],
    ['GET leases/a', '404 NotFound'],
    ['POST leases', '201 Lease', lease('a')],
    ['DELETE leases/a', '200 Status'],
  ],
  'endpoint slices': [
    ['PUT endpointslices/a', '404 NotFound', endpointSlice('a', [{ ip: '10.0.0.1' }])],
    ['POST endpointslices', '201 EndpointSlice', endpointSlice('a', [{ ip: '10.0.0.1' }])],
    [
      'PUT endpointslices/a',
      '422 Invalid',
      (current) => ({ ...current, addressType: 'IPv6', endpoints: [] }),
    ],
    ['POST endpointslices', '422 Invalid', slice({ addressType: undefined })],
    ['POST endpointslices', '422 Invalid', slice({ addressType: 'IPv6' })],
    ['POST endpointslices', '400 BadRequest', slice({ ports: 'x' })],
    ['POST endpointslices', '422 Invalid', slice({ ports: [{ name: 'a' }, { name: 'a' }] })],
    ['POST endpointslices', '422 Invalid', slice({ ports: [{ name: 'A b' }] })],
    ['POST endpointslices', '422 Invalid', endpoint({ addresses: [] })],
    ['POST endpointslices', '400 BadRequest', endpoint({ addresses: [7] })],
    ['POST endpointslices', '422 Invalid', endpoint({ addresses: ['127.0.0.1'] })],
    ['POST endpointslices', '422 Invalid', endpoint({ addresses: ['169.254.1.1'] })],
    ['POST endpointslices', '422 Invalid', endpoint({ hostname: 'A b' })],
    ['POST endpointslices', '201 EndpointSlice', slice({ endpoints: null, ports: null })],
  ],
  pods: [
    ['POST pods', '422 Invalid', { metadata: { name: 'a' } }],
    ['POST pods', '422 Invalid', { metadata: { name: 'a' }, spec: { containers: [{ name: 'a' }] } }],
    ['POST pods', '201 Pod', pod('a', '10.0.0.1')],
    ['GET pods?fieldSelector=status.podIP=10.0.0.1', '200 PodList of 0'],
    ['PUT pods/a/status', '200 Pod', (current) => ({ ...current, status: { podIP: '10.0.0.1' } })],
    ['PUT pods/a', '200 Pod', (current) => ({ ...current, status: {} })],
    ['GET pods?fieldSelector=status.podIP=10.0.0.1', '200 PodList of 1'],
    ['DELETE pods/a', '200 Pod'],
    ['GET pods/a', '404 NotFound'],
  ],
  'lists and their selectors': [
    ['POST endpointslices', '201 EndpointSlice', endpointSlice('a', [{ ip: '10.0.0.1' }])],
    ['POST endpointslices', '201 EndpointSlice', endpointSlice('b', [{ ip: '10.0.0.2' }])],
    ['GET endpointslices', '200 EndpointSliceList of 2'],
    ['GET endpointslices?limit=1', '200 EndpointSliceList of 1'],
    ['GET endpointslices?limit=x', '400 BadRequest'],
    ['GET endpointslices?continue=x', '400 BadRequest'],
    ['GET endpointslices?resourceVersion=x', '400 BadRequest'],
    ['GET endpointslices?resourceVersion=1', '200 EndpointSliceList of 2'],
    ['GET endpointslices?resourceVersion=999999999', '504 Timeout'],
    ['GET endpointslices?labelSelector=app=shop,!x', '200 EndpointSliceList of 2'],
    ['GET endpointslices?labelSelector=app!=shop', '200 EndpointSliceList of 0'],
    ['GET endpointslices?labelSelector=app notin (shop,x)', '200 EndpointSliceList of 0'],
    ['GET endpointslices?labelSelector=app>3', '200 EndpointSliceList of 0'],
    ['GET endpointslices?labelSelector=app,', '400 BadRequest'],
    ['GET endpointslices?labelSelector=a b', '400 BadRequest'],
    ['GET endpointslices?labelSelector=-a', '400 BadRequest'],
    ['GET endpointslices?labelSelector=x/y/z', '400 BadRequest'],
    ['GET endpointslices?fieldSelector=metadata.name!=a', '200 EndpointSliceList of 1'],
    ['GET endpointslices?fieldSelector=status.phase=x', '400 BadRequest'],
    ['GET endpointslices?watch=true&resourceVersion=x', '500 Status'],
    ['GET endpointslices?watch=true&labelSelector=a b', '400 BadRequest'],
  ],
};
