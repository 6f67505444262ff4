// SPDX-License-Identifier: Apache-2.0
// The loads that Fabric and Weft carry in turn. Each returns its figures by name.

import assert from 'node:assert/strict';
import { cpu } from '../../lib/measure.mjs';
import { bench } from './network.mjs';

/** Fabric's gateways take 500 each. */
const IN_FLIGHT = 900;
const WARM_UP_SECONDS = 2;

const hotKeys = (flags) => async (_network, seconds) => {
    const { throughput, failed, transactions } = await bench({
        ...flags,
        seconds,
        'warm-up': WARM_UP_SECONDS,
    });
    return { 'valid tx/s': throughput, 'failed, %': (100 * failed) / (failed + transactions) };
};

const blindWrites = (flags) => async (network, seconds) => {
    const load = { ...flags, clients: IN_FLIGHT };
    await bench({ ...load, transactions: 2 * IN_FLIGHT });
    const before = cpu(network.nodes);
    const began = performance.now();
    const report = await bench({ ...load, seconds });
    assert.equal(report.failed, 0, report.firstFailure);
    // The report leaves out each client's last transaction, which ends after the time.
    const transactions = report.transactions + IN_FLIGHT;
    return {
        'tx/s': (1000 * transactions) / (performance.now() - began),
        "nodes' CPU, ms": (cpu(network.nodes) - before) / transactions,
    };
};

/** A transaction that comes 10 ms after the last one meets no pause of the orderer. */
async function oneClient() {
    const alone = { chaincode: 'rust', clients: 1, seconds: 2 };
    const dense = await bench(alone);
    const spaced = await bench({ ...alone, rate: 100 });
    // The first stage of a spaced transaction includes the lateness of the client's timer.
    const stages = [dense.stages[0], ...spaced.stages.slice(1)];
    const sum = stages.reduce((total, { latency }) => total + latency.p50, 0);
    return { 'p50, ms': dense.total.p50, 'p50 by its stages': dense.total.p50 / sum };
}

const ACCOUNTS = { workload: 'accounts', keys: 100, clients: 200 };
const ONE_GATEWAY = { chaincode: 'one', orgs: 'org1' };

/** `beside` has the kinds of nodes that Weft is compared with. */
export const LOADS = {
    put: {
        beside: ['Fabric', 'before'],
        measure: blindWrites({ chaincode: 'one', function: 'put' }),
    },
    'put-both': {
        beside: ['Fabric'],
        measure: blindWrites({ chaincode: 'both', function: 'put' }),
    },
    'put-rust': { beside: ['Fabric'], measure: blindWrites({ chaincode: 'rust' }) },
    accounts: { beside: ['Fabric'], measure: hotKeys({ ...ACCOUNTS, ...ONE_GATEWAY }) },
    'accounts-both': { beside: ['Fabric'], measure: hotKeys({ ...ACCOUNTS, chaincode: 'both' }) },
    'accounts-apart': { beside: ['before'], measure: hotKeys({ ...ACCOUNTS, chaincode: 'one' }) },
    counters: {
        beside: ['Fabric'],
        measure: hotKeys({ workload: 'counters', keys: 2, clients: 64, ...ONE_GATEWAY }),
    },
    alone: { beside: ['before'], measure: oneClient },
};
