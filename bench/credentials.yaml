# The contestant tavola-auth verifies every request with this key and evaluates its policy.
accessKeys:
  - accessKeyId: bench
    secretAccessKey: bench
    policy:
      Version: "2012-10-17"
      Statement:
        - Effect: Allow
          Action: dynamodb:*
          Resource: arn:aws:dynamodb:*:*:table/*
  # The quiet team of the benchmark isolation has an account of its own.
  - accessKeyId: neighbour
    secretAccessKey: bench
    account: "222222222222"
    policy:
      Version: "2012-10-17"
      Statement:
        - Effect: Allow
          Action: dynamodb:*
          Resource: arn:aws:dynamodb:*:*:table/*
  # This key reverts items in the account of the key bench.
  - accessKeyId: reverter
    secretAccessKey: bench
    policy:
      Version: "2012-10-17"
      Statement:
        - Effect: Allow
          Action: [dynamodb:*, tavola:*]
          Resource: "*"
