/** Starts a member and Chromium for one test file, and drives the console that the member serves. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Client } from '@kv/client';
import { Member } from '@kv/harness';
import type axe from 'axe-core';
import type { Browser, Page } from 'puppeteer-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { launchChromium } from '../../client/test/browser/chromium.js';
import { closeExpectingNoCrash } from '../../client/test/no-crash.js';
import { OURS } from './programs.js';

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

/** Matches a transaction that puts a key. */
export const PUTS = /request_?put/i;

export interface Bench {
  server: Member;
  /** Logs in as root with the password `root` once authentication is on. */
  client: Client;
  /** Opens a view of the member's console with `openTab`. */
  open(fragment: string): Promise<Tab>;
  visit(url: string): Promise<Tab>;
}

/** Runs in the page. A toast disappears after some seconds, in which a test on a busy machine may not get to look. */
function rememberToasts(): void {
  new MutationObserver(() => {
    const text = document.querySelector('.toast')?.textContent;
    if (text !== undefined) Reflect.set(globalThis, 'lastToast', text);
  }).observe(document, { subtree: true, childList: true, characterData: true });
}

/** Opens a tab, which is closed after the test. The test fails if the page has thrown an error or violated its policy. */
export async function openTab(browser: Pick<Browser, 'newPage'>, url: string): Promise<Tab> {
  const page = await browser.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) problems.push(message.text());
  });
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.setViewport({ width: 1400, height: 900 });
  await page.evaluateOnNewDocument(rememberToasts);
  await page.goto(url);
  return new Tab(page);
}

export function useBench(flags: readonly string[] = []): Bench {
  const stack = new AsyncDisposableStack();
  let browser: Browser;
  const bench: Bench = {
    open: (fragment) => bench.visit(`http://${bench.server.endpoint}/console/#/${fragment}`),
    visit: (url) => openTab(browser, url),
  } as Bench;
  beforeAll(async () => {
    const args = ['--bcrypt-cost=4', ...flags];
    bench.server = stack.adopt(
      await Member.start({ name: 's0', program: OURS, args }),
      closeExpectingNoCrash,
    );
    const auth = { user: 'root', password: 'root' };
    const limits = { timeoutMs: 60_000, dialTimeoutMs: 60_000 };
    bench.client = stack.use(
      await Client.open({ endpoints: [bench.server.endpoint], auth, ...limits }),
    );
    browser = stack.use(await launchChromium());
  });
  afterAll(() => stack.disposeAsync());
  return bench;
}

export class Tab {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  async go(fragment: string): Promise<void> {
    await this.page.evaluate((hash) => (location.hash = hash), `#/${fragment}`);
  }

  async back(): Promise<void> {
    await this.page.evaluate(() => {
      history.back();
    });
  }

  /** Whether the browser would ask before a reload. */
  asksBeforeLeaving(): Promise<boolean> {
    return this.page.evaluate(
      () => !dispatchEvent(new Event('beforeunload', { cancelable: true })),
    );
  }

  /** Holds back the matching messages that the page sends over WebSockets. */
  async holdMessages(pattern: RegExp): Promise<void> {
    await this.page.evaluate((source) => {
      const { prototype } = WebSocket;
      const send = Reflect.get(prototype, 'send');
      const held: (() => void)[] = [];
      prototype.send = function (data): void {
        const pass = (): void => {
          send.call(this, data);
        };
        if (typeof data === 'string' && new RegExp(source, 'i').test(data)) held.push(pass);
        else pass();
      };
      Reflect.set(globalThis, 'releaseMessages', () => {
        prototype.send = send;
        for (const each of held) each();
      });
    }, pattern.source);
  }

  async releaseMessages(): Promise<void> {
    await this.page.evaluate('releaseMessages()');
  }

  /** Holds back the page's HTTP requests whose address contains `path`. */
  async holdRequests(path: string): Promise<void> {
    await this.page.evaluate((part) => {
      const send = fetch;
      const released = new Promise((resolve) =>
        Reflect.set(globalThis, 'releaseRequests', resolve),
      );
      globalThis.fetch = async (target, options) => {
        if ((target instanceof Request ? target.url : String(target)).includes(part))
          await released;
        return send(target, options);
      };
    }, path);
  }

  async releaseRequests(): Promise<void> {
    await this.page.evaluate('releaseRequests()');
  }

  /** The matching elements of which the top or the bottom is outside of the window, scrolled away or covered. */
  outOfSight(selector: string): Promise<string[]> {
    return this.page.$$eval(selector, (all) =>
      all
        .filter((each) => {
          const { left, width, top, bottom } = each.getBoundingClientRect();
          const heights = [top + 2, bottom - 2];
          return heights.some(
            (y) => !each.contains(document.elementFromPoint(left + width / 2, y)),
          );
        })
        .map((each) => each.textContent),
    );
  }

  /** The text in a field, or undefined while there is no such field. */
  value(selector: string): Promise<string | undefined> {
    return this.page.evaluate(
      (one) => document.querySelector<HTMLInputElement>(one)?.value,
      selector,
    );
  }

  /** The matching elements that stick out sideways from the window or from a box around them. Optionally also those above or below the window. */
  cutOff(selector: string, height?: 'in the window'): Promise<string[]> {
    const find = (all: Element[], checksHeight: boolean): string[] =>
      all
        .filter((each) => {
          const { left, right, top, bottom, width } = each.getBoundingClientRect();
          if (width === 0) return false;
          for (let box = each.parentElement; box !== null; box = box.parentElement) {
            const frame = box.getBoundingClientRect();
            if (getComputedStyle(box).overflowX === 'visible') continue;
            if (right > frame.right + 1 || (checksHeight && bottom > frame.bottom + 1)) return true;
          }
          return (
            left < 0 || right > innerWidth || (checksHeight && (top < 0 || bottom > innerHeight))
          );
        })
        .map((each) => each.outerHTML.slice(0, 200));
    return this.page.$$eval(selector, find, height !== undefined);
  }

  /** The texts of the matching elements, with each run of white space as one blank. */
  texts(selector: string): Promise<string[]> {
    return this.page.$$eval(selector, (all) =>
      all.map((each) => (each as HTMLElement).innerText.replace(/\s+/g, ' ').trim()),
    );
  }

  async text(selector = 'body'): Promise<string> {
    return (await this.texts(selector)).join('\n');
  }

  async sees(text: string | RegExp, selector = 'body'): Promise<void> {
    const shown = async (): Promise<string> => {
      const present = await this.text(selector);
      if (selector !== 'body') return present;
      return `${present} ${await this.page.evaluate(() => String(Reflect.get(globalThis, 'lastToast') ?? ''))}`;
    };
    await expect.poll(shown).toMatch(text);
  }

  async lists(selector: string, texts: readonly string[]): Promise<void> {
    await expect.poll(() => this.texts(selector)).toEqual(texts);
  }

  /** Waits for an enabled control whose name starts with the text, and activates it. An open dialog hides all others. */
  async press(name: string): Promise<void> {
    const tryOnce = (start: string): boolean => {
      const scope = document.querySelector('dialog') ?? document;
      const control = [
        ...scope.querySelectorAll<HTMLElement>('button, a, label, summary, [role=treeitem]'),
      ].find(
        (each) =>
          (each.ariaLabel ?? each.innerText).trim().startsWith(start) &&
          each.ariaDisabled !== 'true',
      );
      control?.click();
      return control !== undefined;
    };
    await expect
      .poll(() => this.page.evaluate(tryOnce, name), { message: `the control "${name}"` })
      .toBe(true);
  }

  async fill(selector: string, text: string): Promise<void> {
    await expect.poll(() => this.texts(selector)).not.toEqual([]);
    await this.page.$eval(
      selector,
      (field, value) => {
        (field as HTMLInputElement).value = value;
        field.dispatchEvent(new Event('input', { bubbles: true }));
      },
      text,
    );
  }

  async pressControlEnter(): Promise<void> {
    await this.page.focus('textarea');
    await this.page.keyboard.down('Control');
    await this.page.keyboard.press('Enter');
    await this.page.keyboard.up('Control');
  }

  /** Edits and saves the key that the tab shows. */
  async replaceValue(text: string): Promise<void> {
    await this.press('Edit');
    await this.fill('textarea', text);
    await this.press('Save');
    await this.lists('textarea', []);
  }

  async logIn(user: string, password = user): Promise<void> {
    await this.fill('[name=username]', user);
    await this.fill('[name=password]', password);
    await this.press('Log in');
  }

  /** Returns what axe-core finds, with all of its default rules. */
  async violations(): Promise<string[]> {
    if (!(await this.page.evaluate(() => 'axe' in globalThis)))
      await this.page.evaluate(readFileSync(AXE, 'utf8'));
    return this.page.evaluate(async () => {
      const checker = (globalThis as unknown as { axe: typeof axe }).axe;
      // Preloading would fetch the style sheet again, for rules about media and orientation.
      const { violations } = await checker.run({ resultTypes: ['violations'], preload: false });
      return violations.flatMap(({ id, nodes }) =>
        nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary ?? ''}`),
      );
    });
  }
}
