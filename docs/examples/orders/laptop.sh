#!/bin/sh
# Creates the table and the trigger of kubernetes.yaml in the Tavola of `npm start`.
set -eu
endpoint=--endpoint-url=$AWS_ENDPOINT_URL

stream=$(aws "$endpoint" dynamodb create-table --table-name orders --billing-mode PAY_PER_REQUEST \
  --attribute-definitions AttributeName=id,AttributeType=S AttributeName=customer,AttributeType=S \
  --key-schema AttributeName=id,KeyType=HASH \
  --global-secondary-indexes \
  'IndexName=by-customer,KeySchema=[{AttributeName=customer,KeyType=HASH}],Projection={ProjectionType=ALL}' \
  --stream-specification StreamEnabled=true,StreamViewType=NEW_IMAGE \
  --query TableDescription.LatestStreamArn --output text)
aws "$endpoint" dynamodb wait table-exists --table-name orders
# Version 1 of the AWS CLI would download a URL in --function-name.
aws "$endpoint" lambda create-event-source-mapping --event-source-arn "$stream" --starting-position TRIM_HORIZON \
  --cli-input-json "{\"FunctionName\":\"http://127.0.0.1:${PORT:-8001}/changes\"}" >/dev/null
