/** A user with a single input device: mouse or keyboard. Each test runs with both. */
import type { Locator, Page } from 'playwright-core';

export interface InputDevice {
  readonly name: string;
  /** Activates a button, a link or a check box. */
  press(target: Locator): Promise<void>;
  /** Replaces the content of a field. */
  write(target: Locator, text: string): Promise<void>;
  /** Selects an option of a list. */
  pick(target: Locator, option: string): Promise<void>;
}

/** Maximum number of Tab presses, more than the longest tested page needs. */
const STEPS_MAX = 600;

class Mouse implements InputDevice {
  readonly name = 'mouse';

  press(target: Locator): Promise<void> {
    return target.click();
  }

  write(target: Locator, text: string): Promise<void> {
    return target.fill(text);
  }

  async pick(target: Locator, option: string): Promise<void> {
    await target.selectOption(option);
  }
}

class Keyboard implements InputDevice {
  readonly name = 'keyboard';

  async press(target: Locator): Promise<void> {
    await this.reach(target);
    const isBox = await target.evaluate((element) => element.matches('input[type=checkbox]'));
    await target.page().keyboard.press(isBox ? 'Space' : 'Enter');
  }

  async write(target: Locator, text: string): Promise<void> {
    await this.reach(target);
    const { keyboard } = target.page();
    await keyboard.press('Control+A');
    await keyboard.type(text);
  }

  async pick(target: Locator, option: string): Promise<void> {
    await this.reach(target);
    await target.page().keyboard.type(option);
  }

  /** Moves the focus to the element by pressing Tab. */
  private async reach(target: Locator): Promise<void> {
    await target.waitFor();
    for (let step = 0; step < STEPS_MAX; step++) {
      if (await hasFocus(target)) return;
      await target.page().keyboard.press('Tab');
    }
    throw new Error(`Tab does not lead to ${String(target)}`);
  }
}

export const MOUSE: InputDevice = new Mouse();
export const KEYBOARD: InputDevice = new Keyboard();

export function hasFocus(target: Locator): Promise<boolean> {
  return target.evaluate((element) => element === element.ownerDocument.activeElement);
}

/** Describes the focused element by its id, text or type. */
export function focused(page: Page): Promise<string> {
  return page.evaluate<string>(`(() => {
    const element = document.activeElement;
    if (element === null || element === document.body) return 'nothing';
    return element.id || element.textContent.trim() || element.tagName;
  })()`);
}
