/** The registries of class-transformer. They alone know which classes have decorators such as `@Exclude()`. */
import { createRequire } from 'node:module';
import type { Class } from '../../methods/methods.js';
import { exportOf } from '../optional-package.js';
// oxlint-disable-next-line import/default -- what a CommonJS file exports is its default export
import bundledStorages from './bundled-storages.cjs';
import { hasBundledTransformer } from './hidden-copies.js';

/** By class, and by the name of a field. A decorator of the class itself has no name. */
type DecoratedFields = ReadonlyMap<Class, ReadonlyMap<string | undefined, Decorator | readonly Decorator[]>>;

/** The direction in which a serializer transforms. */
export const CLASS_TO_PLAIN = 1;

type Transform = (given: {
  readonly value: unknown;
  readonly key: string;
  readonly obj: object;
  readonly type: number;
  readonly options: object;
}) => unknown;

export interface Decorator {
  readonly options?: {
    readonly name?: string;
    readonly groups?: readonly string[];
    readonly toClassOnly?: boolean;
    readonly toPlainOnly?: boolean;
  };
  readonly transformFn?: Transform | undefined;
}

/** `@nestjs/mapped-types` reads it in the same way. */
export interface TransformerRegistry {
  readonly _excludeMetadatas: DecoratedFields;
  readonly _exposeMetadatas: DecoratedFields;
  readonly _transformMetadatas: DecoratedFields;
  readonly _typeMetadatas: DecoratedFields;
  addTransformMetadata(
    decorator: Decorator & { readonly target: Class; readonly propertyName: string },
  ): void;
  getStrategy(type: Class): string;
  getExcludedProperties(type: Class, direction: number): string[];
  getExposedProperties(type: Class, direction: number): string[];
}

interface Storage {
  readonly defaultMetadataStorage?: TransformerRegistry;
}

/** npm installs a second version under an alias, such as `class-transformer-0.4`. */
const STORAGE_FILE = /[\\/]class-transformer[\w.-]*[\\/]cjs[\\/]storage\.js$/u;

/** Why no instance of a class can leave this process while `hasHiddenRegistry()` is true. */
export const HIDDEN_REGISTRY =
  'a bundle without nest-cluster has its own copy of class-transformer, whose decorators would be lost; leave that package external, or use plain objects';

/** Loads the application's copy of the package, so that `findRegistries()` has it before a lazy module uses it. */
export function loadRegistry(): void {
  exportOf('class-transformer/cjs/storage', 'defaultMetadataStorage');
}

/** One for each copy of the package that is loaded, because a workspace may have one that we cannot resolve. */
export function findRegistries(): readonly TransformerRegistry[] {
  const { cache } = createRequire(process.execPath);
  const loaded = Object.keys(cache).flatMap((file) =>
    STORAGE_FILE.test(file) ? [cache[file]?.exports] : [],
  );
  const storages = [...bundledStorages, ...loaded] as readonly (Storage | undefined)[];
  return [...new Set(storages.flatMap((storage) => storage?.defaultMetadataStorage ?? []))];
}

/** True if any class may have decorators that `findRegistries()` does not show. */
export function hasHiddenRegistry(): boolean {
  return bundledStorages.length === 0 && hasBundledTransformer();
}

export function tablesOf(registry: TransformerRegistry): readonly DecoratedFields[] {
  return [
    registry._excludeMetadatas,
    registry._exposeMetadatas,
    registry._transformMetadatas,
    registry._typeMetadatas,
  ];
}
