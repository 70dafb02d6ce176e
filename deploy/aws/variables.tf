variable "name" {
  description = "The name of the cluster. Its nodes are called <name>-0, <name>-1 and so on."
  type        = string
  default     = "dwcp"
  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{0,31}$", var.name))
    error_message = "Write up to 32 small letters, digits and dashes, the first a letter."
  }
}

variable "subnet_ids" {
  description = "One subnet for each member, all in one VPC and best in different zones. The list must never change."
  type        = list(string)
  validation {
    condition     = contains([1, 3, 5, 7], length(var.subnet_ids))
    error_message = "Name 1, 3, 5 or 7 subnets. One may be named several times."
  }
}

variable "ami" {
  description = "An image with systemd, cloud-init, the AWS CLI, and Node 26 or later with npm."
  type        = string
}

variable "install" {
  description = "The shell command that puts dwcp on the PATH. Give \"true\" if the image has it."
  type        = string
  default     = "npm install --global @dwcp/cli@3.5.0"
}

variable "instance_type" {
  description = "The type of each machine."
  type        = string
  default     = "m6i.large"
}

variable "disk_gib" {
  description = "The size of each machine's disk."
  type        = number
  default     = 50
}

variable "client_cidrs" {
  description = "The networks whose clients may reach port 7400."
  type        = list(string)
  default     = []
}

variable "post_quantum" {
  description = "Whether only the post-quantum key exchange is allowed."
  type        = bool
  default     = false
}
