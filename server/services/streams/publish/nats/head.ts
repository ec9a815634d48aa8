/** Encodes NATS headers directly, which takes a quarter of the time of the client's header class. */
import type { MsgHdrs } from '@nats-io/transport-node'
import type { BusMessage } from '../bus.ts'

/** Header lines in Latin-1. */
export type Head = string

/** Encodes the headers and the id of a message. */
export function headOf({ id, headers }: BusMessage): Head {
  let head = ''
  for (const name in headers) head += line(name, headers[name]!)
  return head + line('Nats-Msg-Id', id)
}

/** Encodes one header. It throws if the value contains a line break. */
export function line(name: string, value: string): Head {
  if (value.includes('\r') || value.includes('\n')) throw new Error(`no header can have this value: ${value}`)
  return `${name}: ${value}\r\n`
}

/** The client calls only `encode` on the headers of an outgoing message. */
export function written(head: Head): MsgHdrs {
  return { encode: () => Buffer.from(`NATS/1.0\r\n${head}\r\n`, 'latin1') } as unknown as MsgHdrs
}
