export function packTarballs(options: {
  readonly root: string;
  readonly copy: string;
  readonly out: string;
  readonly names: readonly string[];
}): string[];

export function copySources(root: string, copy: string, names: readonly string[]): void;
