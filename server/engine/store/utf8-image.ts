/** An image that was read by its key. It stays UTF-8 from the store to the client, unless something needs its text. */
import type { Image } from './rows.ts'

export class Utf8Image implements Image {
  /** The bytes must never change. */
  readonly utf8: Buffer
  readonly size: number
  #json: string | undefined

  constructor(utf8: Buffer, size: number) {
    this.utf8 = utf8
    this.size = size
  }

  get json(): string {
    return (this.#json ??= this.utf8.toString())
  }
}

/** Returns the JSON in the form in which the image has it. */
export function contentOf(image: Image): string | Buffer {
  return image instanceof Utf8Image ? image.utf8 : image.json
}

export function utf8Of(image: Image): Buffer {
  return image instanceof Utf8Image ? image.utf8 : Buffer.from(image.json)
}
