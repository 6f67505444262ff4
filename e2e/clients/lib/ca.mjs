// SPDX-License-Identifier: Apache-2.0
// What a CA server issues, read by other code than its own.

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';

const openssl = (input, ...args) => execFileSync('openssl', [...args, '-noout'], { input, encoding: 'utf8', stdio: 'pipe' });

/** A certificate's serial number, in upper case. */
export const serial = (pem) => new X509Certificate(pem).serialNumber;

/** The identifier of its issuer's key. */
export const aki = (pem) => openssl(pem, 'x509', '-ext', 'authorityKeyIdentifier').match(/(\w\w:){19,}\w\w/)[0].replaceAll(':', '');

/** The parts of its subject, sorted. */
export const subject = (pem) => new X509Certificate(pem).subject.split(/\n| \+ /).sort();

/** The attributes that it states. */
export const attributes = (pem) => JSON.parse(new X509Certificate(pem).raw.toString().match(/\{"attrs":\{.*?\}\}/)[0]).attrs;

/** Whether `issuer` signed it. */
export const isSignedBy = (pem, issuer) => new X509Certificate(pem).verify(new X509Certificate(issuer).publicKey);

/** The serial numbers in a revocation list. */
export const revoked = (pem) => openssl(pem, 'crl', '-text').match(/(?<=Serial Number: )\w+/g) ?? [];
