/** Tells from an endpoint's URL whether it belongs to AWS, and where its related services are. */

export type Service = 'dynamodb' | 'streams' | 'scaling' | 'lambda'

/** The first three members are the parameters of the AWS SDK's endpoint rules. `domain` follows the region. */
export type AwsAddress = { Region: string; UseFIPS: boolean; UseDualStack: boolean; isPrivate: boolean; domain: string }

/** This matches the regional, FIPS, dual-stack, account and VPC endpoints, but not a load balancer that runs on AWS. */
const DYNAMODB_HOST = /(?:^|\.)(?:dynamodb|ddb)(-fips)?\.([a-z0-9-]+)\.(vpce\.)?(.+)$/

/** Resolves with undefined unless the URL is one of AWS's DynamoDB endpoints. */
export async function awsAddressOf(url: string): Promise<AwsAddress | undefined> {
  const [, fips, Region, vpc, domain] = DYNAMODB_HOST.exec(new URL(url).hostname) ?? []
  if (Region === undefined) return undefined
  const { dnsSuffix, dualStackDnsSuffix } = (await import('@aws-sdk/core/client')).partition(Region)
  if (domain !== dnsSuffix && domain !== dualStackDnsSuffix) return undefined
  return {
    Region,
    UseFIPS: fips !== undefined,
    UseDualStack: domain !== dnsSuffix,
    isPrivate: vpc !== undefined,
    domain,
  }
}

/** AWS has a host for each service. Other servers answer all of them on one port. */
export async function serviceUrl(url: string, service: Service): Promise<string> {
  const address = service === 'dynamodb' ? undefined : await awsAddressOf(url)
  if (!address) return url
  if (service === 'lambda') return `https://lambda.${address.Region}.${address.domain}`
  // Not every region has a FIPS host for auto scaling. This service gets no items.
  const name = service === 'streams' ? streamsName(address) : 'application-autoscaling'
  return `https://${name}.${address.Region}.${address.domain}`
}

/** A test compares these names with the SDK's rules. In GovCloud, the ordinary host is the one for FIPS. */
function streamsName({ Region, UseFIPS, UseDualStack }: AwsAddress): string {
  if (UseDualStack) return UseFIPS ? 'streams-dynamodb-fips' : 'streams-dynamodb'
  return UseFIPS && !Region.startsWith('us-gov-') ? 'streams.dynamodb-fips' : 'streams.dynamodb'
}
