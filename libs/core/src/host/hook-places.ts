/** Gives a module its place among the hooks of the application. Nest has no option for that. */
import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';

/** Its hooks of the start run before those of all other modules. */
export function placeFirst(modules: ModulesContainer, type: Type): void {
  // Nest 12.8 sorts by `hooksPriority` first, which global modules get. Earlier versions sort only by `distance`.
  for (const module of modules.values())
    if (module.metatype === type) Object.assign(module, { distance: Infinity, hooksPriority: Infinity });
}

/** Its hooks of the start run after those of the root module, and those of the shutdown before them. */
export function placeBeforeRoot(modules: ModulesContainer, type: Type): void {
  for (const module of modules.values()) if (module.metatype === type) module.distance = -1;
}
