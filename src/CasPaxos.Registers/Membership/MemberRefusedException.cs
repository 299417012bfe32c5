namespace CasPaxos.Registers.Membership;

/// <summary>A change of the members is not possible now. Nothing was changed.</summary>
public sealed class MemberRefusedException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">Why not, and what to do. Contains no secrets.</param>
    /// <param name="mayPass">True if waiting may help, for example if a store is down.</param>
    /// <param name="innerException">The cause.</param>
    public MemberRefusedException(string message, bool mayPass = false, Exception? innerException = null)
        : base(message, innerException) => MayPass = mayPass;

    /// <summary>True if waiting may help.</summary>
    public bool MayPass
    {
        get => ExceptionData.Get<bool>(this);
        private init => ExceptionData.Set(this, value);
    }
}
