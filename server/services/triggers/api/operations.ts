/** The operations of Lambda's event source mappings and their tags. */
export { createEventSourceMapping } from './CreateEventSourceMapping.ts'
export { deleteEventSourceMapping } from './DeleteEventSourceMapping.ts'
export { getEventSourceMapping } from './GetEventSourceMapping.ts'
export { listEventSourceMappings } from './ListEventSourceMappings.ts'
export { listTags } from './ListTags.ts'
export { tagMapping } from './TagResource.ts'
export { untagMapping } from './UntagResource.ts'
export { updateEventSourceMapping } from './UpdateEventSourceMapping.ts'
