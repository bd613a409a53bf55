/** A client may send its next request, as after a redirect, while the login or logout of its last one is still being written. */
import { ServerResponse } from 'node:http';

export class PendingWrites {
  private readonly byId = new Map<string, Promise<void>>();

  /** Resolves when the writes that this node has begun for the session have ended, even if they fail. */
  awaitWrites(id: string): Promise<void> | undefined {
    return this.byId.get(id);
  }

  trackWrite(id: string, write: Promise<unknown>): void {
    const ended: Promise<void> = Promise.allSettled([this.byId.get(id), write]).then(() => {
      if (this.byId.get(id) === ended) this.byId.delete(id);
    });
    this.byId.set(id, ended);
  }
}

/**
 * `express-session` holds back only the last byte of a response until its session is saved. A browser follows a redirect as soon as it
 * has the headers, and may reach another node, so those must wait too.
 */
export function holdResponse(session: object, save: Promise<unknown>): void {
  const response = (session as { readonly req?: { readonly res?: unknown } }).req?.res;
  if (!(response instanceof ServerResponse) || response.headersSent) return;
  const { socket } = response;
  socket?.cork();
  // `end()` releases the socket by itself, which may serve the next request by now.
  const release = (): void => (response.writableEnded ? undefined : socket?.uncork());
  save.then(release, release);
}
