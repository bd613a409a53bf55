export function freePort(host?: string): Promise<number>;
export function freePorts(count: number, host?: string): Promise<number>;
