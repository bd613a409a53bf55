/** The exception filters of the application: the global ones, and those of its classes and methods. */
import { Inject, Injectable } from '@nestjs/common';
import { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { isObject } from '../support/unknown-value.js';
import { methodsOf } from '../methods/methods.js';

export interface FoundFilter {
  /** The filter, or the prototype of one that Nest instantiates for a module or a request. */
  readonly target: object;
  /** The arguments of its `@Catch()`. */
  readonly catches: readonly unknown[];
}

@Injectable()
export class ApplicationFilters {
  private readonly readGlobal: ApplicationConfig['getGlobalFilters'];
  private scoped: readonly unknown[] | undefined;

  constructor(
    @Inject(ApplicationConfig) private readonly config: ApplicationConfig,
    @Inject(ModulesContainer) private readonly modules: ModulesContainer,
  ) {
    this.readGlobal = config.getGlobalFilters.bind(config);
  }

  list(): FoundFilter[] {
    const perRequest = this.config.getGlobalRequestFilters().map(({ metatype }) => metatype);
    return [...this.readGlobal(), ...perRequest, ...(this.scoped ??= this.findScoped())]
      .map((filter): unknown => (typeof filter === 'function' ? filter.prototype : filter))
      .filter(isObject)
      .map((target) => ({ target, catches: listAt('__filterCatchExceptions__', target.constructor) }));
  }

  /** Nest binds filters to routes after `useGlobalFilters()` and before any hook. Only its read of the global ones marks that moment. */
  beforeBinding(prepare: () => void): void {
    let prepared = -1;
    this.config.getGlobalFilters = () => {
      const filters = this.readGlobal();
      if (filters.length !== prepared) prepare();
      prepared = filters.length;
      return filters;
    };
  }

  private findScoped(): unknown[] {
    const filters = [...this.modules.values()]
      .flatMap(({ controllers, providers }) => [...controllers.values(), ...providers.values()])
      .flatMap(({ metatype }) =>
        metatype ? [metatype, ...methodsOf(metatype.prototype).map(([, method]) => method)] : [],
      )
      .flatMap((owner) => listAt('__exceptionFilters__', owner));
    return [...new Set(filters)];
  }
}

function listAt(key: string, owner: unknown): readonly unknown[] {
  const found: unknown = typeof owner === 'function' ? Reflect.getMetadata(key, owner) : undefined;
  return Array.isArray(found) ? found : [];
}
