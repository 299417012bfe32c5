namespace CasPaxos.Bench;

/// <summary>A grain that stores its state in Orleans' own ADO.NET storage, or in registers.</summary>
[Alias("bench.IStockGrain")]
public interface IStockGrain : IGrainWithIntegerKey
{
    /// <summary>Changes the state and writes it to the storage.</summary>
    [Alias("Write")]
    Task WriteAsync(byte[] value);

    /// <summary>Reads the state from the storage, like a grain that is activated.</summary>
    [Alias("Reload")]
    Task ReloadAsync();

    /// <summary>
    /// Reads the state from the storage, changes it and writes it. The storage refuses this if another activation has
    /// written in between.
    /// </summary>
    [Alias("Change")]
    Task ChangeAsync(byte[] value);

    /// <summary>Does nothing.</summary>
    [Alias("Ignore")]
    Task IgnoreAsync(byte[] value);
}

/// <summary>The state of the grain.</summary>
[GenerateSerializer, Alias("bench.StockState")]
public sealed class StockState
{
    /// <summary>A value with the same size as the values of the registers.</summary>
    [Id(0)]
    public byte[] Value { get; set; } = [];
}

internal sealed class StockGrain([PersistentState("state", GrainSilo.Storage)] IPersistentState<StockState> state)
    : Grain, IStockGrain
{
    public Task WriteAsync(byte[] value)
    {
        state.State.Value = value;
        return state.WriteStateAsync();
    }

    public Task IgnoreAsync(byte[] value) => Task.CompletedTask;

    public Task ReloadAsync() => state.ReadStateAsync();

    public async Task ChangeAsync(byte[] value)
    {
        await state.ReadStateAsync();
        await WriteAsync(value);
    }
}
