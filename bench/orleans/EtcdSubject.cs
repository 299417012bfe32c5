using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace CasPaxos.Bench;

/// <summary>A client of one etcd node. Requests to the leader are the fastest.</summary>
/// <param name="cluster">The nodes. The caller must dispose them.</param>
/// <param name="node">The node that gets all requests.</param>
internal sealed class EtcdSubject(EtcdCluster cluster, int node) : ISubject
{
    private readonly KV.KVClient _client = new(cluster.Channels[node]);
    private readonly ByteString[] _keys =
        [.. Enumerable.Range(0, Operations.Keys).Select(key => ByteString.CopyFromUtf8($"key/{key:0000}"))];

    public string Name => cluster.Name;

    public IReadOnlyDictionary<string, string[]> Processes => new Dictionary<string, string[]>
    {
        ["client"] = [$"{Environment.ProcessId}"],
        ["servers"] = [.. cluster.Nodes.Select(server => $"{server.Id}")],
    };

    public Task WriteAsync(int key, byte[] value) => AskAsync(_client.PutAsync(Put(_keys[key], value)));

    public async Task ChangeAsync(int key, byte[] value)
    {
        var read = new RangeRequest { Key = _keys[key] };
        var current = (await AskAsync(_client.RangeAsync(read))).Kvs.Single();
        while (true)
        {
            var change = await AskAsync(_client.TxnAsync(new TxnRequest
            {
                Compare =
                {
                    new Compare
                    {
                        Key = _keys[key],
                        Target = Compare.Types.CompareTarget.Mod,
                        Result = Compare.Types.CompareResult.Equal,
                        ModRevision = current.ModRevision,
                    },
                },
                Success = { new RequestOp { RequestPut = Put(_keys[key], value) } },
                Failure = { new RequestOp { RequestRange = read } },
            }));
            if (change.Succeeded)
            {
                return;
            }

            current = change.Responses[0].ResponseRange.Kvs.Single();
        }
    }

    public Task ReadAsync(int key) => AskAsync(_client.RangeAsync(new RangeRequest { Key = _keys[key] }));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static PutRequest Put(ByteString key, byte[] value) =>
        new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value) };

    private static async Task<T> AskAsync<T>(AsyncUnaryCall<T> call)
    {
        try
        {
            return await call;
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
        {
            throw new TimeoutException(failure.Message, failure);
        }
    }
}
