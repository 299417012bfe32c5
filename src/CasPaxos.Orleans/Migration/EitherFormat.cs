using System.Data.Common;
using System.Net.Sockets;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Migration;

/// <summary>
/// Reads the records of a slot in grain storage, in today's format or in format 1. A grain storage cannot list its
/// records, so each one is converted when it is read.
/// </summary>
internal static class EitherFormat
{
    public static async Task<SlotState<Acceptors.AcceptorRecord>> ReadRegisterAsync(
        Func<Task<SlotState<Acceptors.AcceptorRecord>>> read, Func<Task<SlotState<FirstAcceptorRecord>>> readFirst)
    {
        var found = await ReadAsync(
            read,
            static record => record.Format != 1 || record is AcceptorRecord,
            readFirst,
            static first => first.Convert());
        return Converted(found, (found.State as AcceptorRecord)?.Convert()) ?? found;
    }

    /// <remarks>The binary serializer may skip all fields of format 1, and return a record of format 0.</remarks>
    public static Task<SlotState<Slots.SlotRecord>> ReadSlotAsync(
        Func<Task<SlotState<Slots.SlotRecord>>> read, Func<Task<SlotState<SlotRecord>>> readFirst) =>
        ReadAsync(read, static record => record.Format > 1, readFirst, static first => first.Convert());

    /// <summary>
    /// Reads a record with today's class. Depending on the serializer, this fails for format 1, or loses fields. The
    /// record is then read again with the class of format 1. If it has neither format, the first result stands.
    /// </summary>
    private static async Task<SlotState<T>> ReadAsync<T, TFirst>(
        Func<Task<SlotState<T>>> read,
        Func<T, bool> isWhole,
        Func<Task<SlotState<TFirst>>> readFirst,
        Func<TFirst, T?> convert)
        where T : class, new()
        where TFirst : class, new()
    {
        SlotState<T> found;
        try
        {
            found = await read();
        }
        catch (AcceptorUnavailableException failure) when (MayBeOfSerializer(failure.InnerException))
        {
            if (await TryFirstAsync() is { } converted)
            {
                return converted;
            }

            throw;
        }

        return !found.IsThere || isWhole(found.State) ? found : await TryFirstAsync() ?? found;

        async Task<SlotState<T>?> TryFirstAsync()
        {
            try
            {
                var first = await readFirst();
                return Converted(first, convert(first.State));
            }
            catch (AcceptorUnavailableException)
            {
                return null;
            }
        }
    }

    private static SlotState<T>? Converted<T, TFirst>(SlotState<TFirst> first, T? record)
        where T : class, new()
        where TFirst : class, new() =>
        record is null ? null : new(record) { ETag = first.ETag, RecordExists = true, IsConverted = true };

    /// <summary>Serializers have no common exception. So this only rules out a storage that does not answer.</summary>
    private static bool MayBeOfSerializer(Exception? failure) =>
        failure is not (OperationCanceledException or TimeoutException or DbException or IOException
            or SocketException);
}
