using System.Collections.Concurrent;
using CasPaxos.Orleans.Moving;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Keeps states that would lose a field out of the registers. It enters them in the record of the move, so that the
/// move cannot end without them.
/// </summary>
internal sealed partial class MoveProof(Lazy<SerializerChange> change, MoveGate gate, ILogger logger)
{
    private const string Remedy =
        "Make the storage's serializer keep it, for example with [JsonProperty], or see 'Serializers' in " +
        "docs/moving.md.";

    /// <summary>By state name and level, since all grains of a type usually have the same problem.</summary>
    private readonly ConcurrentDictionary<(string, LogLevel), bool> _logged = [];

    /// <summary>Warns while the source has the states, since the serializer is still free to choose.</summary>
    public void Preview<T>(string stateName, GrainId grain, T? state)
    {
        if (!_logged.ContainsKey((stateName, LogLevel.Warning)) && change.Value.FindLoss(state) is { } loss
            && _logged.TryAdd((stateName, LogLevel.Warning), true))
        {
            LogWouldRefuse(stateName, grain, loss);
        }
    }

    /// <summary>Returns if a state of the source can be copied without a loss.</summary>
    /// <param name="stateName">The name of the state.</param>
    /// <param name="grain">Its grain.</param>
    /// <param name="state">The state, as it was just read.</param>
    /// <param name="readAgain">Reads the same record again.</param>
    /// <param name="isOfJob">True if a job copies it. A job records its failures itself.</param>
    /// <exception cref="OrleansException">It cannot.</exception>
    public async Task RequireCopyAsync<T>(
        string stateName, GrainId grain, T? state, Func<Task<T?>> readAgain, bool isOfJob)
    {
        if (await change.Value.FindLossAsync(state, readAgain) is not { } loss)
        {
            return;
        }

        if (!isOfJob)
        {
            await gate.UpdateAsync(
                record => RefusedStates.AddCopy(record, stateName, grain, gate.Time.GetUtcNow()), default);
        }

        throw Refusal(stateName, grain, $"would lose data in the registers, so it stays in the source. {loss}");
    }

    /// <summary>Returns if a grain's state can be written without a loss. It then completes synchronously.</summary>
    /// <exception cref="OrleansException">It cannot.</exception>
    public async Task RequireWriteAsync<T>(string stateName, GrainId grain, T? state)
    {
        if (change.Value.FindLoss(state) is { } loss)
        {
            await gate.UpdateAsync(record => RefusedStates.AddWrite(record, stateName, gate.Time.GetUtcNow()), default);
            throw Refusal(stateName, grain, $"would lose data in the registers, so it was not written. {loss}");
        }
    }

    private OrleansException Refusal(string stateName, GrainId grain, string problem)
    {
        var refusal = new OrleansException($"The state '{stateName}' of grain {grain} {problem} {Remedy}");
        if (_logged.TryAdd((stateName, LogLevel.Error), true))
        {
            LogRefused(refusal.Message);
        }

        return refusal;
    }

    [LoggerMessage(4684, LogLevel.Warning,
        "Phase Move would refuse the state '{State}' of grain {Grain}, and maybe others. {Loss} Before that phase, " +
        "give the storage the GrainStorageSerializer of its source.")]
    private partial void LogWouldRefuse(string state, GrainId grain, string loss);

    [LoggerMessage(4685, LogLevel.Error, "{Refusal} 'caspaxos move-in status' shows further refusals.")]
    private partial void LogRefused(string refusal);
}
