terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.10" }
  }
}

data "aws_partition" "this" {}
data "aws_subnet" "first" { id = var.subnet_ids[0] }

locals {
  nodes  = [for index, _ in var.subnet_ids : "${var.name}-${index}"]
  peers  = [for interface in aws_network_interface.node : "${interface.private_ip}:7400"]
  tokens = "/dwcp/${var.name}/join"
  strict = var.post_quantum ? "--post-quantum require" : ""
}

resource "aws_security_group" "group" {
  name_prefix = "${var.name}-"
  description = "The DWCP group ${var.name}"
  vpc_id      = data.aws_subnet.first.vpc_id
  ingress {
    description = "Nodes and clients"
    protocol    = "tcp"
    from_port   = 7400
    to_port     = 7400
    self        = true
    cidr_blocks = var.client_cidrs
  }
  ingress {
    description = "Gossip"
    protocol    = "udp"
    from_port   = 7400
    to_port     = 7400
    self        = true
  }
  egress {
    protocol    = "-1"
    from_port   = 0
    to_port     = 0
    cidr_blocks = ["0.0.0.0/0"]
  }
}

# The interfaces come first, because each machine must be told the addresses of the others.
resource "aws_network_interface" "node" {
  count           = length(local.nodes)
  subnet_id       = var.subnet_ids[count.index]
  security_groups = [aws_security_group.group.id]
}

resource "aws_iam_role" "node" {
  name_prefix = "${var.name}-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

# Join tokens pass through Parameter Store, so that no secret is in the user data or in the state of OpenTofu.
resource "aws_iam_role_policy" "tokens" {
  role = aws_iam_role.node.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["ssm:PutParameter", "ssm:GetParameter", "ssm:DeleteParameter"]
      Resource = "arn:${data.aws_partition.this.partition}:ssm:${data.aws_subnet.first.region}:*:parameter${local.tokens}/*"
    }]
  })
}

resource "aws_iam_instance_profile" "node" {
  name_prefix = "${var.name}-"
  role        = aws_iam_role.node.name
}

resource "aws_instance" "node" {
  count                = length(local.nodes)
  ami                  = var.ami
  instance_type        = var.instance_type
  iam_instance_profile = aws_iam_instance_profile.node.name
  tags                 = { Name = local.nodes[count.index] }
  primary_network_interface { network_interface_id = aws_network_interface.node[count.index].id }
  metadata_options { http_tokens = "required" }
  root_block_device {
    volume_size           = var.disk_gib
    encrypted             = true
    delete_on_termination = false
  }
  user_data = "#cloud-config\n${yamlencode({
    write_files = [
      { path = "/usr/local/bin/dwcp-join", permissions = "0755", content = file("${path.module}/dwcp-join.sh") },
      { path = "/etc/systemd/system/dwcp.service", content = file("${path.module}/dwcp.service") },
      { path = "/etc/dwcp", content = <<-TEXT
        AWS_DEFAULT_REGION=${data.aws_subnet.first.region}
        CLUSTER=${var.name}
        NODE=${local.nodes[count.index]}
        NODES=${join(" ", local.nodes)}
        FIRST=${local.peers[0]}
        TOKENS=${local.tokens}
        JOIN_OPTIONS=${local.strict}
        OPTIONS=--listen ${local.peers[count.index]} --group ${join(",", local.nodes)} ${join(" ", [for index, node in local.nodes : "--peer ${node}=${local.peers[index]}" if index != count.index])} ${local.strict}${count.index == 0 ? " --invite" : ""}
      TEXT
      },
    ]
    runcmd = [
      var.install,
      "useradd --system --create-home --home-dir /var/lib/dwcp --shell /bin/bash dwcp",
      "systemctl enable --now --no-block dwcp",
    ]
  })}"
  # A new image or new user data would replace or stop all members at once.
  lifecycle { ignore_changes = [ami, user_data] }
  depends_on = [aws_iam_role_policy.tokens]
}

output "nodes" {
  description = "The address of each node, by its name."
  value       = zipmap(local.nodes, local.peers)
}

output "security_group" {
  description = "The security group that the machines of a pool need to reach the nodes."
  value       = aws_security_group.group.id
}

output "role" {
  description = "The IAM role of the machines, to which you can attach further policies."
  value       = aws_iam_role.node.name
}
