"""STS and the agent of EKS Pod Identity in one server. It exchanges a pod's token for temporary credentials of a MockS3."""
import datetime
import json
import secrets
from urllib.parse import parse_qsl

from backup.mock_s3 import MockServer, error

ROLE = "arn:aws:iam::111122223333:role/backups"
AGENT_PATH = "/v1/credentials"


class MockIdentity(MockServer):
    """Accepts only the newest token. `faults` holds the answers to the next requests, and `secrets` all that must not leak."""

    def __init__(self, s3, token_file):
        self.s3, self.token_file = s3, token_file
        self.lifetime_seconds = 3600
        self.faults, self.secrets, self.issued = [], [], []
        self.rotate_token()
        super().__init__(s3.server_address[0])
        common = {"AWS_ENDPOINT_URL": s3.url, "AWS_ENDPOINT_URL_STS": self.url, "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
        self.web = {**common, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token_file), "AWS_ROLE_ARN": ROLE}
        self.pod = {**common, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token_file),
                    "AWS_CONTAINER_CREDENTIALS_FULL_URI": self.url + AGENT_PATH}

    def new_secret(self, suffix="+/="):
        self.secrets.append(secrets.token_hex(12))
        return self.secrets[-1] + suffix

    def rotate_token(self):
        self.token = self.new_secret()
        self.token_file.write_text(self.token + "\n")

    def issue(self, token_field):
        key_id, secret, token = self.new_secret(""), self.new_secret(), self.new_secret()
        self.s3.credentials[key_id] = secret, token
        self.issued.append(key_id)
        expires = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=self.lifetime_seconds)
        return {"AccessKeyId": key_id, "SecretAccessKey": secret, token_field: token, "Expiration": f"{expires:%FT%T.%fZ}"}

    def respond(self, request):
        if self.faults:
            return self.faults.pop(0)
        if (request.method, request.path) == ("GET", AGENT_PATH):
            token = request.headers["authorization"]
            return (200, json.dumps(self.issue("Token")).encode()) if token == self.token else (400, f"Unknown token {token}".encode())
        form = dict(parse_qsl(request.body.decode()))
        if (form.get("Action"), form.get("Version")) != ("AssumeRoleWithWebIdentity", "2011-06-15") or "RoleSessionName" not in form:
            return sts_error(400, "InvalidAction")
        if form.get("WebIdentityToken") != self.token:
            return sts_error(400, "InvalidIdentityToken", f"Unknown token {form.get('WebIdentityToken')}")
        if form.get("RoleArn") != ROLE:
            return sts_error(403, "AccessDenied", "Not authorized to perform sts:AssumeRoleWithWebIdentity")
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in self.issue("SessionToken").items())
        return 200, ('<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">'
                     f"<AssumeRoleWithWebIdentityResult><Credentials>{fields}</Credentials></AssumeRoleWithWebIdentityResult>"
                     "</AssumeRoleWithWebIdentityResponse>").encode()


def sts_error(status, code, message=""):
    return status, b"<ErrorResponse>" + error(status, code, message)[1] + b"</ErrorResponse>"
