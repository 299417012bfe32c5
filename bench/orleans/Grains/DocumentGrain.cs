using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Bench;

/// <summary>An ordinary grain with a text as its state, in the default storage.</summary>
[Alias("bench.IDocumentGrain")]
public interface IDocumentGrain : IGrainWithStringKey
{
    /// <summary>Stores a new text of this length, and may then end the activation.</summary>
    [Alias("Write")]
    Task WriteAsync(int bytes, bool leaves);

    /// <summary>Returns the length of the text, and ends the activation.</summary>
    [Alias("ReadAndLeave")]
    Task<int> ReadAndLeaveAsync();
}

/// <summary>A grain without a state.</summary>
[Alias("bench.IPlainGrain")]
public interface IPlainGrain : IGrainWithStringKey
{
    /// <summary>Ends the activation.</summary>
    [Alias("Leave")]
    Task LeaveAsync();

    /// <summary>Stores the first states of documents. That is much faster than to activate each of them.</summary>
    [Alias("Fill")]
    Task FillAsync(string[] keys, int bytes);
}

/// <summary>The state of a document.</summary>
[GenerateSerializer, Alias("bench.DocumentState")]
public sealed class DocumentState
{
    internal const string Name = "s";

    /// <summary>Random letters, because PostgreSQL would compress a regular text to almost nothing.</summary>
    private static readonly string Noise = Random.Shared.GetString(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", 1 << 21);

    /// <summary>The text.</summary>
    [Id(0)]
    public string Text { get; set; } = "";

    internal static string NewText(int bytes) => bytes <= Noise.Length / 2
        ? Noise.Substring(Random.Shared.Next(Noise.Length - bytes), bytes)
        : string.Concat(NewText(bytes / 2), NewText(bytes - (bytes / 2)));
}

internal sealed class DocumentGrain([PersistentState(DocumentState.Name)] IPersistentState<DocumentState> state)
    : Grain, IDocumentGrain
{
    public async Task WriteAsync(int bytes, bool leaves)
    {
        state.State.Text = DocumentState.NewText(bytes);
        await state.WriteStateAsync();
        if (leaves)
        {
            DeactivateOnIdle();
        }
    }

    public Task<int> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult(state.State.Text.Length);
    }
}

internal sealed class PlainGrain : Grain, IPlainGrain
{
    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task FillAsync(string[] keys, int bytes)
    {
        DeactivateOnIdle();
        var storage = ServiceProvider.GetRequiredService<IGrainStorage>();
        return Task.WhenAll(keys.Select(key => storage.WriteStateAsync(
            DocumentState.Name,
            GrainFactory.GetGrain<IDocumentGrain>(key).GetGrainId(),
            new GrainState<DocumentState>(new() { Text = DocumentState.NewText(bytes) }))));
    }
}
