"""A small message, and the id that JMAP gives to a blob."""
import hashlib

from support.addresses import BOB


def message(text):
    return f"From: {BOB}\r\nSubject: {text}\r\n\r\n{text}\r\n".encode()


def blob_of(body):
    return "B" + hashlib.sha256(body).hexdigest()
