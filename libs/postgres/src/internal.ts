/** @internal For the tests of nest-cluster. Not public: any version may change it without a changelog entry. */
export { pgOpener } from './client/pg-connection.js';
export { postgresJsOpener } from './host/postgres-js-connection.js';
export { Schema } from './client/schema.js';
export { contactRegistry } from './discovery/contact-table.js';
export { leaseServer } from './lease/postgres-lease.js';
export { entryStore } from './store/entry-store.js';
export { EntryTable } from './store/entry-table.js';
