// These functions read and check the payloads of frames.
import type { Frame } from './frame-assembler.js';
import { ErrorCode, Flag, Http2Error, WINDOW_BYTES_MAX } from './protocol.js';

export const readU32 = (bytes: Uint8Array, at: number): number =>
  bytes[at]! * 0x100_0000 + ((bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!);

export function withoutPadding(flags: number, payload: Uint8Array): Uint8Array {
  if ((flags & Flag.padded) === 0) return payload;
  const padding = payload[0] ?? 0;
  if (padding + 1 > payload.length) throw new Http2Error(ErrorCode.protocolError, 'padding exceeds its frame');
  return payload.subarray(1, payload.length - padding);
}

const PRIORITY_BYTES = 5;

/** Priorities are checked and then ignored. */
function checkPriority(stream: number, payload: Uint8Array): void {
  if (payload.length < PRIORITY_BYTES) throw new Http2Error(ErrorCode.frameSizeError, 'a priority is cut short');
  const dependency = readU32(payload, 0) & 0x7fff_ffff;
  if (dependency === stream) throw new Http2Error(ErrorCode.protocolError, `stream ${stream} depends on itself`);
}

/** The part of a HEADERS frame that belongs to the header block. */
export function headerFragment({ stream, flags, payload }: Frame): Uint8Array {
  const content = withoutPadding(flags, payload);
  if ((flags & Flag.priority) === 0) return content;
  checkPriority(stream, content);
  return content.subarray(PRIORITY_BYTES);
}

export function checkLength({ length }: Frame, bytes: number): void {
  if (length !== bytes) throw new Http2Error(ErrorCode.frameSizeError, 'a frame has the wrong size');
}

export function checkOfConnection({ stream }: Frame, type: string): void {
  if (stream !== 0) throw new Http2Error(ErrorCode.protocolError, `${type} belongs to the connection, not to stream ${stream}`);
}

export function checkPriorityFrame(frame: Frame): void {
  if (frame.stream === 0) throw new Http2Error(ErrorCode.protocolError, 'PRIORITY names no stream');
  checkLength(frame, PRIORITY_BYTES);
  checkPriority(frame.stream, frame.payload);
}

/** A valid GOAWAY needs no action: the open streams are still answered, and the client closes the socket. */
export function checkGoaway(frame: Frame): void {
  checkOfConnection(frame, 'GOAWAY');
  if (frame.length < 8) throw new Http2Error(ErrorCode.frameSizeError, 'a GOAWAY is cut short');
}

export function checkWindow(bytes: number): void {
  if (bytes > WINDOW_BYTES_MAX) throw new Http2Error(ErrorCode.flowControlError, 'a window is too large');
}
