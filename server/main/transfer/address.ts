/** Tells from an endpoint's URL whether it belongs to AWS, and where its related services are. */

export type Service = 'dynamodb' | 'streams' | 'scaling'

/** This matches the regional, FIPS, dual-stack, account and VPC endpoints, but not a load balancer that runs on AWS. */
const AWS_HOST = /(?:^|\.)(?:dynamodb|dynamodb-fips|ddb)\.([a-z0-9-]+)\.(?:vpce\.)?(?:amazonaws\.com(\.cn)?|api\.aws)$/

const AWS_PREFIXES = { streams: 'streams.dynamodb', scaling: 'application-autoscaling' }

/** Returns undefined unless the URL is one of AWS's DynamoDB endpoints. */
export function awsRegionOf(url: string): string | undefined {
  return AWS_HOST.exec(new URL(url).hostname)?.[1]
}

/** AWS has a host for each service. Other servers answer all of them on one port. */
export function serviceUrl(url: string, service: Service): string {
  const [, region, china = ''] = AWS_HOST.exec(new URL(url).hostname) ?? []
  if (region === undefined || service === 'dynamodb') return url
  return `https://${AWS_PREFIXES[service]}.${region}.amazonaws.com${china}`
}
