/** The parts of the codec that the malicious node changes. They come from the same files as the demo's own imports, so both share them. */
const core = new URL('../../../libs/core/dist/', import.meta.url);
const from = (file) => import(new URL(file, core).href);

export const { ByteReader } = await from('codecs/byte-reader.js');
export const { ByteWriter } = await from('codecs/byte-writer.js');
export const { NodeCache } = await from('codecs/node-cache.js');
export const { Link } = await from('mesh/links/link.js');
