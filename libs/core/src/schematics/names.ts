/** The names that `nest add` gives to the cluster, and to the objects in Kubernetes. */
import { posix } from 'node:path';
import type { Manifest } from './application.js';
import type { Project } from './project.js';

/** Kubernetes appends eleven characters to the name of a StatefulSet for a label. */
const NAME_LENGTH_MAX = 52;
/** A Service must begin with a letter, `kubernetes` exists already, and YAML reads the other words as no text. */
const UNFIT_NAME = /^(?:\d|(?:kubernetes|y|n|yes|no|on|off|true|false|null)$)/u;

export function nameObjects(packageName: string): string {
  const words = posix
    .basename(packageName)
    .toLowerCase()
    .match(/[a-z\d]+/gu) ?? ['app'];
  const name = words.join('-');
  return (UNFIT_NAME.test(name) ? `app-${name}` : name).slice(0, NAME_LENGTH_MAX).replace(/-$/u, '');
}

/**
 * Stored data belongs to the name of the cluster, which has been that of the package so far. The other applications of a monorepo share
 * that package, and would share one leader and one store.
 */
export function nameCluster({ name }: Manifest, project: Project): string {
  if (!project.isDefault) return `${nameObjects(name ?? '')}-${nameObjects(project.name ?? name ?? '')}`;
  return name || 'default';
}

/** Quotes a name that YAML would refuse, or read as something else than a text. */
export function asYamlText(name: string): string {
  const isPlain = /^[a-z][a-z\d._-]*$/u.test(name) && !UNFIT_NAME.test(name);
  return isPlain ? name : `'${name.replaceAll("'", "''")}'`;
}
