/** Steps of the node's lifecycle that may fail. */
import { messageOf } from '../support/unknown-value.js';
import { TextLogger } from '../telemetry/text-logger.js';

const logger = new TextLogger('Cluster');

/** Runs one step. A failure is logged and does not stop the next steps. */
export async function attempt(what: string, step: () => unknown): Promise<void> {
  try {
    await step();
  } catch (error) {
    logger.warn(`this node could not ${what}: ${messageOf(error)}`);
  }
}
