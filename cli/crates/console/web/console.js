// Keeps a page current. Whenever the index grows, it loads the page again and replaces the parts that
// are marked `data-live`. Pages work without it.

/** How often a page that is marked `data-poll` is loaded without a new block, milliseconds. */
const POLL_MS = 3000;
/** The same for other pages. A stream stays open while the console hangs, so only this shows it. */
const CHECK_MS = 15_000;
/** After this long without an answer, the page says that it is not connected, milliseconds. */
const ANSWER_MS = 12_000;
/** When a stream that the server has refused is opened again, milliseconds. */
const REOPEN_MS = 5000;

const toggle = document.querySelector('button.live');
/** @type {EventSource | undefined} */
let stream;
let isLoading = false;
let isStale = false;
/** Whether loading the page again would lose something: a secret, or what was typed into a form. */
let hasInput = document.querySelector('[data-once], [data-sent]') !== null;

/** @returns {boolean} Whether the page is on the screen and not paused. */
function isFollowing() {
    return !document.hidden && toggle?.getAttribute('aria-pressed') === 'true';
}

/**
 * Replaces a part, unless the reader is selecting text in it, moving through it by keyboard, or has
 * unfolded something in it. A part that is marked `data-urgent` never waits for the reader.
 * @param {Element} part
 * @param {Document} fresh
 */
function replace(part, fresh) {
    const next = fresh.getElementById(part.id);
    const selection = getSelection();
    const isSelected = selection?.isCollapsed === false && selection.containsNode(part, true);
    const isInUse = part.matches(':focus-visible, :has(:focus-visible, details[open])');
    const waits = (isSelected || isInUse) && !part.hasAttribute('data-urgent');
    if (next && !waits && !next.isEqualNode(part)) {
        part.replaceWith(next);
    }
}

/** @returns {Promise<void>} */
async function refresh() {
    isStale = true;
    if (isLoading) {
        return;
    }
    isLoading = true;
    while (isStale && isFollowing()) {
        isStale = false;
        const signal = AbortSignal.timeout(ANSWER_MS);
        const response = await fetch(location.href, { signal }).catch(() => undefined);
        if (response?.redirected && !hasInput) {
            location.reload();
        }
        const isPage = response?.ok && !response.redirected;
        const html = isPage ? await response.text().catch(() => '') : '';
        toggle?.classList.toggle('lost', html === '');
        const fresh = new DOMParser().parseFromString(html, 'text/html');
        for (const part of document.querySelectorAll('[data-live]')) {
            replace(part, fresh);
        }
    }
    isLoading = false;
}

/** A hidden page has no stream: a browser opens only six connections to one host. */
function connect() {
    stream?.close();
    if (!isFollowing()) {
        return;
    }
    const opened = new EventSource(toggle?.getAttribute('data-stream') ?? '');
    opened.addEventListener('message', refresh);
    opened.addEventListener('error', () => {
        toggle?.classList.add('lost');
        if (opened.readyState === EventSource.CLOSED) {
            refresh();
            setTimeout(connect, REOPEN_MS);
        }
    });
    stream = opened;
}

if (toggle) {
    toggle.removeAttribute('hidden');
    toggle.addEventListener('click', () => {
        toggle.setAttribute('aria-pressed', String(toggle.getAttribute('aria-pressed') !== 'true'));
        connect();
    });
    document.addEventListener('visibilitychange', connect);
    setInterval(refresh, document.querySelector('[data-poll]') ? POLL_MS : CHECK_MS);
    connect();
}

// A reload would post the form again, and show the secret a second time.
if (document.querySelector('[data-once]')) {
    history.replaceState(null, '', location.href);
}

// A browser stores no answer to a form. Back leads to the empty form instead of an error.
if (document.body.hasAttribute('data-posted')) {
    const forgetPost = () => history.replaceState(null, '', location.href);
    for (const link of document.querySelectorAll('a:not([target])')) {
        link.addEventListener('click', forgetPost);
    }
    document.querySelector('form[role=search]')?.addEventListener('submit', forgetPost);
}

for (const form of document.querySelectorAll('form[method=post]')) {
    form.addEventListener('input', () => (hasInput = true));
}

// A browser joins the lines that are pasted into an `input`, so an argument gets a `textarea` for them.
document.addEventListener('beforeinput', (event) => {
    const field = event.target;
    const text = event.data ?? event.dataTransfer?.getData('text/plain') ?? '';
    if (!(field instanceof HTMLInputElement) || field.name !== 'argument' || !/[\r\n]/.test(text)) {
        return;
    }
    event.preventDefault();
    const area = document.createElement('textarea');
    Object.assign(area, { name: field.name, rows: 4, value: field.value });
    area.setRangeText(text, field.selectionStart ?? 0, field.selectionEnd ?? 0, 'end');
    field.replaceWith(area);
    area.focus();
});

document.addEventListener('keydown', (event) => {
    const isTyping =
        event.target instanceof Element && event.target.matches('input, textarea, select');
    if (event.key === '/' && !isTyping) {
        event.preventDefault();
        document.getElementById('search')?.focus();
    }
});
