/** Describes why a TLS handshake failed. Nothing in the text is secret. */
import type { TLSSocket } from 'node:tls';

const REASONS: Readonly<Record<string, string>> = {
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it presented no certificate',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'there is no common TLS version',
  ERR_SSL_NO_SHARED_CIPHER: 'there is no common cipher',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it does not use TLS',
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: 'it does not use TLS, or there is no common TLS version',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'it does not trust the CA of our certificate',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'the other end requires a certificate',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate is from an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT: 'its certificate is from an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate is from an untrusted CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate is from an untrusted CA',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed',
  CERT_SIGNATURE_FAILURE: 'its certificate is from an untrusted CA',
  INVALID_PURPOSE: 'its certificate is not for this purpose',
  ECONNRESET: 'it closed the connection during the handshake',
};

/** Describes the failure from the point of view of `socket`. */
export function describeHandshakeError(error: NodeJS.ErrnoException, socket?: TLSSocket): string {
  // Node's types say that this is an Error, but it is a code or null.
  const unauthorized: unknown = socket?.authorizationError;
  if (typeof unauthorized === 'string') return describeCode(unauthorized, unauthorized);
  return describeCode(error.code ?? '', 'reason' in error ? String(error.reason) : (error.code ?? error.message));
}

function describeCode(code: string, fallback: string): string {
  const text = REASONS[code];
  return text === undefined ? fallback : `${text} (${code})`;
}

/** Why a TLS link that this node dialled has failed, during the handshake or later. */
export function describeDialError(error: NodeJS.ErrnoException): string {
  const { code = '' } = error;
  if (code === 'ECONNRESET') return `TLS: it closed the connection; it may not use TLS (${code})`;
  if (REASONS[code] !== undefined || code.startsWith('ERR_')) return `TLS: ${describeHandshakeError(error)}`;
  return code === '' ? error.message : `${code}: ${error.message}`;
}
