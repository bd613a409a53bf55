export function readPeerRanges(): Record<string, string>;
