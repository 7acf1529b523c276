"""Lists of users, as Microsoft 365 and Google Workspace export them."""

EXPORTS = {
    "admin-center.csv": """\ufeffDisplay name,User principal name,Block credential,Licenses,Proxy addresses
Ann,ann@example.org,False,A+B,SMTP:Ann.Lee@example.org+smtp:r+d@example.org+smtp:ann@t.onmicrosoft.com+X500:/o=A B/cn=x+smtp:a@sold.example
Bob,bob@t.onmicrosoft.com,True,Unlicensed,smtp:robert@example.net+SMTP:bob@example.org+SIP:phone@example.org
Guest,pat_far.example#EXT#@t.onmicrosoft.com,False,Unlicensed,SMTP:pat@far.example
Admin,admin@t.onmicrosoft.com,False,Unlicensed,
""",
    "entra.csv": """userPrincipalName,mail,accountEnabled,proxyAddresses
cy@example.org,cyril@example.org,False,"[""SMTP:cyril@example.org"",""smtp:cy@example.org""]"
""",
    "google.csv": """First Name [Required],Email Address [Required],Password [Required],Status [READ ONLY]
Di,di@example.org,****,Active
Ed,ed@example.org,****,Suspended
""",
    "example.org/shadow": "flo:HASH:19000::::::\ngus:!!HASH:19000::::::\nhal:*LOCKED*HASH:::::::\n",
}
