/** The files that a job needs are gone or damaged. They hold no acknowledged write, so the job begins again. */
export class WorkLost extends Error {
  override name = 'WorkLost'
}
