using System.Text;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>Reads the states of grains without their classes.</summary>
public static class GrainStateJsonExtensions
{
    /// <summary>
    /// Returns a stored state as JSON, also if it is compressed, binary or large. It does not activate the grain, and
    /// does not count as a use of a state that expires.
    /// </summary>
    /// <param name="registers">The registers of a silo, or a client that may use reserved keys.</param>
    /// <param name="key">The state's register, such as <c>grains/default/basket/ada/cart</c>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Null if the state does not exist, or was cleared.</returns>
    /// <exception cref="InvalidDataException">
    /// The register holds no state, or the application's own serializer has written something else than JSON.
    /// </exception>
    public static async Task<string?> GetStateAsJsonAsync(
        this IRegisterClient registers, RegisterKey key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(registers);
        var outcome = await registers.GetAsync(key, cancellationToken);
        var read = outcome as Outcome.Applied ?? throw registers.ToException(key, outcome);
        var whole = await LargeValues.ReadAsync(registers, key, read.Current, cancellationToken);
        if (!whole.Exists || GrainStateRecord.Parse(key, whole.Payload) is not { Cleared: false } record)
        {
            return null;
        }

        return StateJson.TryConvert(record, keepsReferences: true) is { } json
            ? Encoding.UTF8.GetString(json.Span)
            : throw new InvalidDataException(
                $"The state in register '{key}' is neither JSON, nor was it written with the setting Binary. Read it " +
                "with the serializer that has written it, for example through IGrainStateLister.");
    }
}
