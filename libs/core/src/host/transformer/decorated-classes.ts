/** The classes of this process that have decorators of class-transformer. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { classesOf, type Class } from '../../methods/methods.js';
import { findRegistry, listExcluded } from './excluded-fields.js';
import {
  CLASS_TO_PLAIN,
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  loadRegistry,
  tablesOf,
  type Decorator,
  type TransformerRegistry,
} from './registries.js';
import { isStandIn, maskFields, type Masks } from './stand-ins.js';

/** What the decorators of a class and of its ancestors do. */
export interface Outline {
  /** It tells apart classes with one name, such as those that `OmitType()` makes. */
  readonly signature: string;
  /** The fields that the serializer changes, or shows only to a group. */
  readonly masked: readonly string[];
  /** The decorators of those fields, in the order in which the serializer applies them. */
  readonly maskers: readonly (Pick<Decorator, 'transformFn'> & {
    readonly field: string;
    readonly hasGroups: boolean;
  })[];
  /** The names under which it shows fields. */
  readonly aliases: readonly string[];
  readonly transforms: readonly unknown[];
}

export class DecoratedClasses {
  private readonly registries: readonly TransformerRegistry[];
  private byName = new Map<string, Class[]>();
  private readonly outlines = new WeakMap<Class, Outline>();
  /** The size of all tables when `byName` was filled. A lazy module adds classes. */
  private indexedSize = 0;

  constructor() {
    loadRegistry();
    this.registries = findRegistries();
  }

  /** The class of the instance, or its nearest ancestor with decorators. Throws `CLUSTER_VALUE_INVALID` if that cannot be known. */
  findNearest(instance: object): Class | undefined {
    const classes = classesOf(instance).filter((each) => !isStandIn(each));
    const type = classes.find((each) => findRegistry(this.registries, each));
    if (type !== undefined || classes.length <= 1 || instance instanceof Error || !hasHiddenRegistry())
      return type;
    throw new ClusterError(
      'CLUSTER_VALUE_INVALID',
      `the value has an instance of ${classes[0]?.name}, but ${HIDDEN_REGISTRY}`,
    );
  }

  /** Undefined if this process has no such class, or several that act differently. */
  findByName(name: string, signature: string | undefined): Class | undefined {
    const tables = this.registries.flatMap(tablesOf);
    const size = tables.reduce((sum, table) => sum + table.size, 0);
    if (size !== this.indexedSize) {
      this.indexedSize = size;
      this.byName = new Map();
      for (const type of new Set(tables.flatMap((table) => [...table.keys()])))
        if (!isStandIn(type)) this.byName.getOrInsert(type.name, []).push(type);
    }
    const named = this.byName.get(name) ?? [];
    const [first, ...others] =
      named.length > 1 ? named.filter((type) => this.outline(type).signature === signature) : named;
    return first && others.every((other) => this.areAlike(first, other)) ? first : undefined;
  }

  outline(type: Class): Outline {
    return this.outlines.getOrInsertComputed(type, () => {
      const chain = classesOf(Object.create(type.prototype));
      const decorators = this.registries
        .flatMap((registry) => [...tablesOf(registry).entries()])
        .flatMap(([kind, table]) =>
          chain
            .flatMap((each) => [...(table.get(each) ?? [])])
            .flatMap(([field = '', found]) =>
              [found]
                .flat()
                .map(({ options, transformFn }: Decorator) => ({ kind, field, options, transformFn })),
            ),
        );
      const shown = decorators.filter(({ options }) => !options?.toClassOnly);
      const maskers = shown
        .map(({ field, options, transformFn }) => ({
          field,
          transformFn,
          hasGroups: !!options?.groups?.length,
        }))
        .filter(({ transformFn, hasGroups }) => transformFn || hasGroups);
      return {
        signature: hash('sha256', JSON.stringify(decorators), 'base64url').slice(0, 8),
        masked: maskers.map(({ field }) => field),
        maskers: maskers.toReversed(),
        aliases: shown.flatMap(({ options }) => options?.name ?? []),
        transforms: decorators.map(({ transformFn }) => transformFn),
      };
    });
  }

  /** What a serializer without options shows of the masked fields, where `copy` has something else. One whose transform throws is left out. */
  computeMasks(type: Class, instance: object, copy: object): Masks {
    const masks = new Map<string, unknown>();
    const hidden = new Set<string>();
    for (const { field: key, transformFn, hasGroups } of this.outline(type).maskers) {
      if (!Object.hasOwn(copy, key)) continue;
      try {
        const value: unknown = masks.has(key) ? masks.get(key) : Reflect.get(instance, key);
        if (hasGroups) hidden.add(key);
        else masks.set(key, transformFn?.({ value, key, obj: instance, type: CLASS_TO_PLAIN, options: {} }));
      } catch {
        hidden.add(key);
      }
    }
    for (const key of hidden) masks.set(key, undefined);
    return new Map([...masks].filter(([key, shown]) => !isDeepStrictEqual(shown, Reflect.get(copy, key))));
  }

  maskFields(object: object, masks: Masks): void {
    maskFields(object, masks, this.registries);
  }

  listExcluded(type: Class | undefined, fields: object): readonly string[] {
    return type ? listExcluded(this.registries, fields, type) : [];
  }

  /** Whether two classes with one signature have the same transforms, and no methods or getters that could differ. */
  private areAlike(one: Class, other: Class): boolean {
    const [mine, theirs] = [one, other].map((type) => this.outline(type).transforms);
    return (
      Reflect.getPrototypeOf(one.prototype) === Reflect.getPrototypeOf(other.prototype) &&
      [one, other].every(({ prototype }) => Reflect.ownKeys(prototype).length === 1) &&
      mine?.every((transform, at) => transform === theirs?.[at]) === true
    );
  }
}
