// SPDX-License-Identifier: Apache-2.0
// Chromium, as the system has it.

import fs from 'node:fs';
import path from 'node:path';
import { chromium } from 'playwright-core';
import { missingTool } from '../../lib/skip.mjs';

export const CHROMIUM = process.env.PATH.split(':')
    .map((directory) => path.join(directory, 'chromium'))
    .find((file) => fs.existsSync(file));

export const NEEDS_BROWSER = { skip: !CHROMIUM && missingTool('chromium') };

export function launch() {
    return chromium.launch({ executablePath: CHROMIUM });
}

/** A page in a browser of its own, logged in by the console's link, or else as its form does it. */
export async function open(browser, api, options = {}) {
    const context = await browser.newContext({ baseURL: api.url, ...options });
    context.setDefaultTimeout(20_000);
    const page = await context.newPage();
    await page.goto(api.token ? `/login?token=${api.token}` : '/');
    if (api.token && page.url().includes('/login')) {
        await context.request.post('/login', { form: { token: api.token }, maxRedirects: 0 });
        await page.goto('/');
    }
    return page;
}

/** The value beside a label, in a list of facts. */
export function fact(within, label) {
    return within.locator(`dt:text-is("${label}") + dd`);
}
