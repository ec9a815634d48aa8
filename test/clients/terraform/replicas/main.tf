terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

# AWS_ENDPOINT_URL names a proxy that passes each request to the region of its signature.
provider "aws" {
  skip_metadata_api_check = true
}

variable "regions" {
  type    = set(string)
  default = ["eu-west-1"]
}

variable "changed" {
  type    = bool
  default = false
}

resource "aws_dynamodb_table" "carts" {
  name             = "carts"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "pk"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  tags             = { team = var.changed ? "bank" : "shop" }

  dynamic "attribute" {
    for_each = var.changed ? ["pk", "owner"] : ["pk"]
    content {
      name = attribute.value
      type = "S"
    }
  }

  dynamic "global_secondary_index" {
    for_each = var.changed ? ["owner"] : []
    content {
      name            = "by-owner"
      hash_key        = global_secondary_index.value
      projection_type = "ALL"
    }
  }

  ttl {
    attribute_name = "expires"
    enabled        = true
  }

  dynamic "replica" {
    for_each = var.regions
    content {
      region_name            = replica.value
      propagate_tags         = true
      point_in_time_recovery = var.changed
    }
  }
}
