/** Tells the parent process of each mail. One address bounces, and another takes for ever in a process with `HANGS`. */
export class Smtp {
  async send(to: string): Promise<void> {
    process.send?.({ to });
    if (to === 'bounces') throw new Error('the mailbox is full');
    if (to === 'hangs' && process.env['HANGS']) await new Promise(() => {});
  }
}
