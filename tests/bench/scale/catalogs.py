"""The resources of the large configurations. Another `version` gives a changed resource."""
from cluster import Resource, resource


def service(name: str, addresses: list[str], **more: object) -> Resource:
    return resource('Service', name, endpoints=[{'name': f'e{i}', 'address': address} for i, address in enumerate(addresses)],
                    **more)


def unchecked_service(name: str, port: int) -> Resource:
    return service(name, [f'127.0.0.1:{port}'], health={'type': 'none'})


def host_of(number: int) -> str:
    return f'h{number % 1000}.example'


def route(number: int, version: int = 0, to: str = 'app') -> Resource:
    prefix = f'/p{number}/v{version}' if version else f'/p{number}'
    return resource('Route', f'r{number}', match={'hosts': [host_of(number)], 'path': {'prefix': prefix}}, service=to)


def regex_route(number: int) -> Resource:
    return resource('Route', f'r{number}', match={'path': {'regex': f'^/api/v1/svc{number}/item/[0-9]+$'}}, service='app')


def header_route(number: int) -> Resource:
    return resource('Route', f'r{number}', match={'headers': [{'name': 'x-tenant', 'exact': f't{number}'}]}, service='app')


def consumer(number: int, version: int = 0) -> Resource:
    return resource('Consumer', f'c{number}', groups=[f'g{version}'], apiKeys=[{'id': 'k', 'sha256': f'{number + 1:064x}'}])


def shared_policy(routes: int, rules: int) -> list[Resource]:
    policy = resource('Policy', 'shared', auth={'apiKey': {}}, authorize={
        'rules': [{'groups': [f'g{i}'], 'paths': [f'/p{i}'], 'methods': ['GET']} for i in range(rules)]})
    return [policy] + [resource('Route', f'r{i}', match={'path': {'prefix': f'/p{i}'}}, respond={}, policies=['shared'])
                       for i in range(routes)]


def loopback_address(number: int) -> str:
    return f'127.1.{number // 250}.{number % 250 + 1}'
