/** The classes of this process that have decorators of class-transformer. */
import { ClusterError } from '@nest-cluster/protocol';
import { classesOf, type Class } from '../methods.js';
import { findRegistry, listExcluded } from './excluded-fields.js';
import {
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  loadRegistry,
  tablesOf,
  type TransformerRegistry,
} from './registries.js';

export class DecoratedClasses {
  private readonly registries: readonly TransformerRegistry[];
  /** Undefined for a name that two classes share, which identifies neither. */
  private readonly byName = new Map<string, Class | undefined>();
  /** The size of all tables when `byName` was filled. A lazy module adds classes. */
  private indexedSize = 0;

  constructor() {
    loadRegistry();
    this.registries = findRegistries();
  }

  /** The class of the instance, or its nearest ancestor with decorators. Throws `CLUSTER_VALUE_INVALID` if that cannot be known. */
  findNearest(instance: object): Class | undefined {
    const classes = classesOf(instance);
    const type = classes.find((each) => findRegistry(this.registries, each));
    if (type !== undefined || classes.length <= 1 || instance instanceof Error || !hasHiddenRegistry())
      return type;
    throw new ClusterError(
      'CLUSTER_VALUE_INVALID',
      `the value has an instance of ${classes[0]?.name}, but ${HIDDEN_REGISTRY}`,
    );
  }

  findByName(name: string): Class | undefined {
    const tables = this.registries.flatMap(tablesOf);
    const size = tables.reduce((sum, table) => sum + table.size, 0);
    if (size !== this.indexedSize) {
      this.indexedSize = size;
      this.byName.clear();
      for (const type of new Set(tables.flatMap((table) => [...table.keys()])))
        this.byName.set(type.name, this.byName.has(type.name) ? undefined : type);
    }
    return this.byName.get(name);
  }

  listExcluded(type: Class | undefined, fields: object): readonly string[] {
    return type ? listExcluded(this.registries, fields, type) : [];
  }
}
