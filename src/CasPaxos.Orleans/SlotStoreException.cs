using CasPaxos.Registers;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans;

/// <summary>The slots of a silo's cluster could not be initialised or opened.</summary>
public sealed class SlotStoreException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong, and what to do. It contains no secrets.</param>
    /// <param name="mayPass">True if waiting may help, for example if a store is down.</param>
    /// <param name="innerException">The cause.</param>
    public SlotStoreException(string message, bool mayPass = false, Exception? innerException = null)
        : base(message, innerException) => MayPass = mayPass;

    /// <summary>True if waiting may help.</summary>
    public bool MayPass
    {
        get => ExceptionData.Get<bool>(this);
        private init => ExceptionData.Set(this, value);
    }

    internal static SlotStoreException From(ClusterException refused) =>
        new(refused.Message, refused.MayPass, refused.InnerException);
}
