namespace CasPaxos.Bench;

/// <summary>Grain calls that use no storage. They show what Orleans' messages alone cost.</summary>
/// <param name="grains">The grains. The caller must dispose them.</param>
internal sealed class MessageSubject(GrainSubject grains) : ISubject
{
    public string Name => "grain calls without storage";

    public IReadOnlyDictionary<string, string[]> Processes => grains.Processes;

    public Task WriteAsync(int key, byte[] value) => grains[key].IgnoreAsync(value);

    public Task ChangeAsync(int key, byte[] value) => WriteAsync(key, value);

    public Task ReadAsync(int key) => WriteAsync(key, []);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
