export const SIZES: Readonly<Record<string, string>>;
export function readsSize(path: string): boolean;
