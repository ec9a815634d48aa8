/** Decodes parsed JSON into an operation's input. */
import { violationsText } from '../../data/model/error-texts.ts'
import { validation } from '../../data/model/errors.ts'
import { checkMembers, type Violations } from './constraints.ts'
import { convertStructure, type JsonObject } from './convert.ts'
import type { Infer, Structure } from './shape.ts'

/**
 * Checks `json` against the shape in place, removes unknown and null members, and converts scalars. Attribute values
 * are checked only for their JSON types.
 * Errors: SerializationException for a wrong JSON type, then ValidationException with all constraint violations.
 */
export function decode<S extends Structure>(shape: S, json: JsonObject): Infer<S> {
  convertStructure(shape, json)
  const violations: Violations = []
  checkMembers(shape, json, '', violations)
  if (violations.length > 0) throw validation(violationsText(violations))
  return json as Infer<S>
}
